"""What explains the failures: witnesses, scope, the servers' and the routers' word, and the finding's name."""
