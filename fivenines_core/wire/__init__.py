"""Data that components exchange: observations, series, batches and their encodings."""
