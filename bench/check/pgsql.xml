<configuration>
  <resources>
    <primitive id="db" class="ocf" provider="heartbeat" type="pgsql">
      <instance_attributes id="db-parameters">
        <nvpair id="db-pgctl" name="pgctl" value="/usr/lib/postgresql/15/bin/pg_ctl"/>
        <nvpair id="db-pgdata" name="pgdata" value="/var/lib/postgresql/15/main"/>
        <nvpair id="db-socketdir" name="socketdir" value="/var/run/postgresql"/>
        <nvpair id="db-config" name="config" value="/etc/postgresql/15/main/postgresql.conf"/>
      </instance_attributes>
      <operations>
        <op id="db-monitor" name="monitor" interval="30s" timeout="30s"/>
        <op id="db-start" name="start" interval="0" timeout="120s"/>
        <op id="db-stop" name="stop" interval="0" timeout="120s"/>
      </operations>
    </primitive>
  </resources>
</configuration>
