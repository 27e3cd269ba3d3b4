ethereum:
  local:
    default_provider: foundry
    transaction_acceptance_timeout: 240
foundry:
  request_timeout: 240
