"""Search responses for the user's regular expressions without holding up other probes."""
