"""Words an incident for people. Destinations, the API and reports lay out what this package writes."""
