"""Secondary indexes: their keys, and what an item contributes to them."""
