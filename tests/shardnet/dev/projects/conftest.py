collect_ignore = ["ape", "hardhat", "vitest", "wake"]
