#!/usr/bin/env bash
# Runs Flow.java. Java knows certificates only from a store of its own; and it does not run long enough to be optimized.
set -euo pipefail
keytool -importcert -noprompt -file "$AWS_CA_BUNDLE" -keystore trust -storepass password
java -XX:TieredStopAtLevel=1 -Djavax.net.ssl.trustStore=trust -Djavax.net.ssl.trustStorePassword=password "${0%/*}/Flow.java"
