"""The units of time, in seconds (pure). A day in a time zone may be an hour shorter or longer than this one."""

MINUTE_SECONDS = 60
HOUR_SECONDS = 3_600
DAY_SECONDS = 86_400
WEEK_SECONDS = 7 * DAY_SECONDS
