"""Statistics over canary results: counts by scope, rolling windows, error budgets and the sequential failure test."""
