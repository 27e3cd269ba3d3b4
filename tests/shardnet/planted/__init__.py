"""Eight applications with one ordering bug each. `make planted-bugs` counts the orders that each search of `explore` needs to find them."""
