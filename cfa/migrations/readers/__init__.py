"""Turn the decoded values of earlier releases into today's shapes. Nothing here writes."""
