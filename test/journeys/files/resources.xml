<!-- The resources `web` and `db`, which the examples of the pages and of the help name. -->
<configuration>
  <resources>
    <primitive id="web" class="ocf" provider="pacemaker" type="Dummy"/>
    <clone id="db-clone">
      <meta_attributes id="db-clone-meta">
        <nvpair id="db-clone-promotable" name="promotable" value="true"/>
      </meta_attributes>
      <primitive id="db" class="ocf" provider="pacemaker" type="Stateful"/>
    </clone>
  </resources>
  <constraints>
    <rsc_location id="db-on-molly" rsc="db-clone">
      <rule id="db-on-molly-rule" role="Promoted" score="1000">
        <expression id="db-on-molly-name" attribute="#uname" operation="eq" value="molly"/>
      </rule>
    </rsc_location>
  </constraints>
</configuration>
