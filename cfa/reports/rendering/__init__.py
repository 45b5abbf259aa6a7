"""Present a finished report as text, HTML, charts and spreadsheets."""
