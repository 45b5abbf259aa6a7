"""Read what earlier releases have stored in the state directory, so that other code knows only today's shapes."""
