"""Judge the servers' own reports, and compare them with the failures that canaries saw."""
