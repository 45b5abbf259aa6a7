"""HTTP clients that the commands and drills use to reach a running alarm engine or collector."""
