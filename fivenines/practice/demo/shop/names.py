"""The names of the demo's services, of the shop's tenants and of its balancers (pure)."""

SERVICE = "demo-shop"
"""An unusual name, because a user's service of the same name would inherit the shop's history."""
SEARCH = "demo-search"
"""The shop's search, a second service with only a check. It gives the group and the contract two members."""
SERVICES = (SERVICE, SEARCH)
TENANTS = {"acme": 7, "birch": 5, "cedar": 3, "dune": 3, "elm": 2}
"""Each tenant's requests per second. With fewer, it would take longer to confirm a recovery."""
BALANCERS = ("lb-1", "lb-2", "lb-3")
"""The load balancer's machines, which the tenants call in turn."""
