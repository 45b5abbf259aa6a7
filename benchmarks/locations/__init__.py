"""One centre with 30 locations that each run 1,000 checks every 30 seconds."""
