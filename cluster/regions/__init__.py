"""What connects regions: gateways, the shipping of writes, and the scrub over regions."""
