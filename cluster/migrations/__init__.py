"""All that the store knows about the data of earlier releases."""
