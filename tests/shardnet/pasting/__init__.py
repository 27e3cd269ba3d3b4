"""Checks that the commands shown to users can be pasted at the prompt of a stock zsh or bash. It needs neither shell."""
