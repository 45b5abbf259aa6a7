"""Count probe results and deliver them to the collectors, without duplicates or unreported losses."""
