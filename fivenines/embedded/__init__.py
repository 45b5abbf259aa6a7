"""Start and reload the components of fivenines on one machine.

The components are the canaries (which probe services), the collector (which stores the results), the alarm engine, the
web console and the gateway (which canaries in other locations dial). Messages call a component a "part".
"""
