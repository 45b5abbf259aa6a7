"""Commands for whoever is on call: status, incidents, silences, maintenance and deployment gates."""
