"""Commands that work on recorded results: reports, trends, the ledger and backtests."""
