"""Work out the downtime of a customer's service or part as their contract defines it, with the rows that prove it.

:mod:`cfa.uptime` gathers the evidence and has fivenines' own figure. A contract's ``Counting`` changes that in steps.

1. ``counted_time`` says which time counts: the period, within the hours and without the holidays.
2. ``limits`` takes planned work beyond the allowance, and outages of checks that are too short, out of the evidence.
3. A contract with an ``interval`` has its requests summed in ``intervals``, and ``costs`` says what each one costs.
   ``interval_costs`` applies that to the worst source, and ``interval_figure`` adds it up. Any other contract gets the
   ``own_figure``, within its counted time.

``figure`` chooses between the two. Both give a ``proof``, and ``method`` words the rule for the customer. To list the
outages of a contract by intervals, ``failing_times`` dates them, and ``interval_outages`` charges them.

A contract may combine several services or parts. Each gets its figure as above, ``combined_costs`` lets the worst count
at each moment, and ``combined_figure`` adds that up.
"""
