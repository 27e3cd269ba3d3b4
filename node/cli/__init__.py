"""The former place of the command line, which programs for 0.1.0 and 0.1.1 start. The daemon never imports it."""
