"""The ledger's long-term history: hourly Parquet files by date and zone, in a folder or an object store.

The collector exports finished five-minute intervals of request counts from its SQLite file (the ledger) to these files,
and reads them back to answer queries about older data.

A *manifest* is a JSON file that lists the files of an hour or a day. A *roll-up* is a file of counts that are summed by
resource, or by zone and check. An interval gets a new *version* with each correction.
"""
