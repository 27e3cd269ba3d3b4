"""Applications with one bug each. `make planted-bugs` counts the orders that each search of `explore` needs to find them."""
