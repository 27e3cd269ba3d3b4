apiVersion: v1
kind: Config
current-context: test
clusters: [{name: test, cluster: {server: "https://127.0.0.1:6443", certificate-authority: tls.crt}}]
users: [{name: test, user: {tokenFile: token}}]
contexts: [{name: test, context: {cluster: test, user: test}}]
