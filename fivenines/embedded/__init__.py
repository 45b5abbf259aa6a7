"""Start, supervise and reload the components of fivenines on one machine.

The components are the canaries (which probe services), the collector (which stores the results), the alarm engine, the
web console and the bundled store (a DynamoDB-compatible demo database). Together they are called the "stack". This
package also injects faults into the stack and generates its sample traffic. Messages call a component a "part".
"""
