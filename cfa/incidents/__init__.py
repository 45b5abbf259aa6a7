"""The incident model: its lifecycle, silences, operator actions and the decision whether to notify."""
