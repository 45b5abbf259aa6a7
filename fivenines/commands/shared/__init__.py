"""Options, error handling and other code that commands of every topic use."""
