"""What servers say about themselves, and what that makes of a failure that canaries saw."""
