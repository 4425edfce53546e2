workspaces:                       # workspaces that are not listed do not change
  - id: acme                      # required; settings that are left out stay, and null resets one
    plan: advanced                # a new workspace needs one, unless all plans include webhooks
    name: Acme                    # for display
    notify: [ops@acme.example]    # who gets e-mails when an endpoint is disabled
    locale: en                    # the language of these e-mails: en (default) or es
    rate: {events: 100}           # for endpoints without a rate of their own; default: no limit
    keep_payloads: false          # delete payloads once they are delivered; default: true
    log_days: 3                   # delete older logs; default: the operator's limit
    endpoints:                    # --prune deletes other endpoints; without this list, none changes
      - url: https://hooks.acme.example/in      # required
        events: [message.sent, contact.created] # required; ['*'] means all types
        id: ep_7Jd0cVbA2kQ                      # finds the endpoint if its URL changes
        conditions: {message.sent: {sender: {source: [user]}}}  # only these events of a type
        format: json                            # slack, teams or discord get messages, and no batches; default: json
        locale: es                              # the language of these messages; default: the workspace's
        description: To the CRM
        metadata: {team: billing}               # your own texts, which are never sent; other entries are removed
        lanes: 4                                # events that are delivered at the same time; default: 1
        headers: {X-Api-Key: secret}            # [X-Api-Key] keeps the current value
        auth: {type: basic, username: recadero, password: secret}  # without the password, it keeps the current one
        client_certificate: {certificate: PEM, private_key: PEM}  # without the key, it keeps the current one
        ed25519: true                           # events are also signed with a private key; default: false
        rate: {events: 100, per_seconds: 60, burst: 10}
        batch: {max_events: 100, max_bytes: 98304}  # several events per request, in another body; {} means these limits
        recover: true                           # may be enabled again automatically; default: the operator's
        on_exhausted: hold                      # keep a failed event and disable, or drop; default: the operator's
        success: [200, 302]                     # what counts as delivered; or 200, or 2xx; default: the operator's
        timeout_seconds: 3                      # per attempt, up to the operator's maximum; default: the operator's
        external_id: hook-4711                  # your own id; finds the endpoint before id and url do
        secret: 'the secret of the receiver'    # any text, in quotes; default: the current one, or a random one
        previous_secret: 'its secret before'    # also signs
        previous_secret_until: 2030-01-31T08:00:00Z  # default: 24 hours after its import
        status: disabled                        # counts only when the endpoint is created; default: enabled
        # `export --with-secrets` also writes older_secrets, ed25519_key and ignore_plan
