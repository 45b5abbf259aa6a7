"""The data types of reports and trends, and the definitions of a period and of the SLA."""
