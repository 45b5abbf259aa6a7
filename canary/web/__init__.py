"""HTTP requests as users write them, and the evaluation of their responses. Several kinds of check share these."""
