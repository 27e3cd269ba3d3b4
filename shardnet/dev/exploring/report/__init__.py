"""The texts of `explore`. `summary` says what a search has covered, and `failure` shows a failing order, which `shrink` has shortened."""
