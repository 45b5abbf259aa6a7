"""The availability (SLA) report: computed from the ledger for a week, month or day, written to files and delivered."""
