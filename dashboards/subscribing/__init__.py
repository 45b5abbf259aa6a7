"""The screens on which visitors subscribe to a status page by mail. They are imported only if that is configured."""
