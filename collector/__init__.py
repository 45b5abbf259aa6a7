"""MERGE: three vantages (canaries, customers, servers), one ledger. Other rooms import only :mod:`fivenines_core.wire`."""
