"""The message of Prometheus remote write 1.0, which the collector both receives and sends (pure).

Source: the remote-write specification 1.0, and Prometheus's ``prompb/remote.proto`` and ``prompb/types.proto``. The
fields that fivenines does not use are left out.
"""

from collector.clients.protobuf import message_class

_SCHEMA = """
message_type {
  name: "WriteRequest"
  field { number: 1  name: "timeseries"  type_name: "TimeSeries"      label: LABEL_REPEATED }
  field { number: 3  name: "metadata"    type_name: "MetricMetadata"  label: LABEL_REPEATED }
}
message_type {
  name: "TimeSeries"
  field { number: 1  name: "labels"   type_name: "Label"   label: LABEL_REPEATED }
  field { number: 2  name: "samples"  type_name: "Sample"  label: LABEL_REPEATED }
}
message_type {
  name: "Label"
  field { number: 1  name: "name"   type: TYPE_STRING }
  field { number: 2  name: "value"  type: TYPE_STRING }
}
message_type {
  name: "Sample"
  field { number: 1  name: "value"      type: TYPE_DOUBLE }
  field { number: 2  name: "timestamp"  type: TYPE_INT64 }
}
message_type {
  name: "MetricMetadata"
  field { number: 1  name: "type"                type: TYPE_INT32 }
  field { number: 2  name: "metric_family_name"  type: TYPE_STRING }
}
"""
WriteRequest = message_class("WriteRequest", _SCHEMA)

STALE = bytes.fromhex("02000000 0000f07f")
"""The little-endian bytes of the staleness marker: a special NaN that ends a series at once, not after five minutes."""
