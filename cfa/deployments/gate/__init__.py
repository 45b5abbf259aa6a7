"""The deployment gate: whether a version may go on, must wait, or must be rolled back."""
