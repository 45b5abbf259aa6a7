"""The links between regions: gateways, the shipping of writes, and the scrub across regions."""
