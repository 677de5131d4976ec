apiVersion: v2
name: rondel
description: A reverse proxy with a replicated session store, beside each instance of your application
home: https://github.com/rondel-project/rondel
version: 0.1.0
appVersion: 0.1.0-dev
kubeVersion: ">=1.29.0-0"
