"""Write reports and statements from access logs alone, for ``fivenines report --log``. It keeps no state."""
