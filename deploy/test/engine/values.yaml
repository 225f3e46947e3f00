antiAffinity: preferred
buckets: [photos, private]
users:
  - {name: app, actions: ["Read:photos", "Write:photos"]}
  - {name: anonymous, actions: ["Read:photos/public"]}
serviceMonitor: {enabled: true}
website: {enabled: true, domains: [sites.example.com]}
