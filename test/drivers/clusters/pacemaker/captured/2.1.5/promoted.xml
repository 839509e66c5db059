<pacemaker-result api-version="2.25" request="crm_mon -1 --output-as=xml">
  <pacemakerd sys_from="pacemakerd" state="running" last_updated="2027-01-09 23:37:14Z"/>
  <summary>
    <stack type="corosync"/>
    <current_dc present="true" version="2.1.5-a3f44794f94" name="molly" id="1" with_quorum="true" mixed_version="false"/>
    <last_update time="Sat Jan  9 23:37:15 2027"/>
    <last_change time="Sat Jan  9 23:32:42 2027" user="root" client="cibadmin" origin="molly"/>
    <nodes_configured number="2"/>
    <resources_configured number="6" disabled="0" blocked="0"/>
    <cluster_options stonith-enabled="true" symmetric-cluster="true" no-quorum-policy="freeze" maintenance-mode="false" stop-all-resources="false" stonith-timeout-ms="482000" priority-fencing-delay-ms="0"/>
  </summary>
  <nodes>
    <node name="frederick" id="2" online="true" standby="false" standby_onfail="false" maintenance="false" pending="false" unclean="false" health="green" feature_set="3.16.1" shutdown="false" expected_up="true" is_dc="false" resources_running="4" type="member"/>
    <node name="molly" id="1" online="true" standby="true" standby_onfail="false" maintenance="false" pending="false" unclean="false" health="green" feature_set="3.16.1" shutdown="false" expected_up="true" is_dc="true" resources_running="0" type="member"/>
  </nodes>
  <resources>
    <resource id="fence-molly" resource_agent="stonith:fence_xvm" role="Started" active="true" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
      <node name="frederick" id="2" cached="true"/>
    </resource>
    <resource id="fence-frederick" resource_agent="stonith:fence_xvm" role="Stopped" active="false" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="0"/>
    <resource id="job" resource_agent="ocf:heartbeat:Dummy" role="Started" active="true" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
      <node name="frederick" id="2" cached="true"/>
    </resource>
    <resource id="limp" resource_agent="ocf:heartbeat:moody" role="Started" active="true" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1" pending="Monitoring">
      <node name="frederick" id="2" cached="true"/>
    </resource>
    <clone id="db-clone" multi_state="true" unique="false" managed="true" disabled="false" failed="false" failure_ignored="false">
      <resource id="db" resource_agent="ocf:heartbeat:moody" role="Stopped" active="false" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="0" pending="Monitoring"/>
      <resource id="db" resource_agent="ocf:heartbeat:moody" role="Promoted" active="true" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1" pending="Monitoring">
        <node name="frederick" id="2" cached="true"/>
      </resource>
    </clone>
  </resources>
  <node_attributes>
    <node name="molly">
      <attribute name="master-db" value="100"/>
      <attribute name="master-limp" value="100"/>
    </node>
  </node_attributes>
  <node_history>
    <node name="molly">
      <resource_history id="fence-frederick" orphan="false" migration-threshold="1000000">
        <operation_history call="20" task="monitor" rc="0" rc_text="ok" interval="60000ms" last-rc-change="Sat Jan  9 23:32:53 2027" exec-time="115ms" queue-time="0ms"/>
        <operation_history call="41" task="stop" rc="0" rc_text="ok" last-rc-change="Sat Jan  9 23:33:40 2027" exec-time="0ms" queue-time="0ms"/>
      </resource_history>
      <resource_history id="job" orphan="false" migration-threshold="1000000">
        <operation_history call="33" task="monitor" rc="0" rc_text="ok" interval="3000ms" last-rc-change="Sat Jan  9 23:33:20 2027" exec-time="63ms" queue-time="0ms"/>
        <operation_history call="43" task="stop" rc="0" rc_text="ok" last-rc-change="Sat Jan  9 23:33:40 2027" exec-time="46ms" queue-time="0ms"/>
        <operation_history call="46" task="monitor" rc="7" rc_text="not running" interval="4000ms" last-rc-change="Sat Jan  9 23:33:40 2027" exec-time="120ms" queue-time="0ms"/>
      </resource_history>
      <resource_history id="limp" orphan="false" migration-threshold="1000000">
        <operation_history call="37" task="monitor" rc="190" rc_text="OCF_DEGRADED" interval="3000ms" last-rc-change="Sat Jan  9 23:33:32 2027" exec-time="18ms" queue-time="0ms"/>
        <operation_history call="-1" task="monitor" rc="193" rc_text="unknown" interval="3000ms" last-rc-change="Sat Jan  9 23:33:32 2027" exec-time="0ms" queue-time="0ms"/>
        <operation_history call="39" task="stop" rc="0" rc_text="ok" last-rc-change="Sat Jan  9 23:33:34 2027" exec-time="14ms" queue-time="0ms"/>
      </resource_history>
      <resource_history id="db" orphan="false" migration-threshold="1000000">
        <operation_history call="30" task="monitor" rc="191" rc_text="promoted (degraded)" interval="2000ms" last-rc-change="Sat Jan  9 23:32:54 2027" exec-time="21ms" queue-time="0ms"/>
        <operation_history call="-1" task="monitor" rc="193" rc_text="unknown" interval="2000ms" last-rc-change="Sat Jan  9 23:32:54 2027" exec-time="0ms" queue-time="0ms"/>
        <operation_history call="47" task="stop" rc="0" rc_text="ok" last-rc-change="Sat Jan  9 23:33:40 2027" exec-time="18ms" queue-time="0ms"/>
      </resource_history>
    </node>
    <node name="frederick">
      <resource_history id="fence-molly" orphan="false" migration-threshold="1000000">
        <operation_history call="48" task="start" rc="0" rc_text="ok" last-rc-change="Sat Jan  9 23:33:34 2027" exec-time="63ms" queue-time="0ms"/>
        <operation_history call="51" task="monitor" rc="0" rc_text="ok" interval="60000ms" last-rc-change="Sat Jan  9 23:33:34 2027" exec-time="68ms" queue-time="0ms"/>
      </resource_history>
      <resource_history id="job" orphan="false" migration-threshold="1000000">
        <operation_history call="56" task="start" rc="0" rc_text="ok" last-rc-change="Sat Jan  9 23:33:40 2027" exec-time="88ms" queue-time="0ms"/>
        <operation_history call="59" task="monitor" rc="0" rc_text="ok" interval="3000ms" last-rc-change="Sat Jan  9 23:33:40 2027" exec-time="61ms" queue-time="0ms"/>
      </resource_history>
      <resource_history id="limp" orphan="false" migration-threshold="1000000">
        <operation_history call="50" task="start" rc="0" rc_text="ok" last-rc-change="Sat Jan  9 23:33:34 2027" exec-time="16ms" queue-time="0ms"/>
        <operation_history call="52" task="monitor" rc="190" rc_text="OCF_DEGRADED" interval="3000ms" last-rc-change="Sat Jan  9 23:33:34 2027" exec-time="18ms" queue-time="0ms"/>
        <operation_history call="-1" task="monitor" rc="193" rc_text="unknown" interval="3000ms" last-rc-change="Sat Jan  9 23:33:34 2027" exec-time="0ms" queue-time="0ms"/>
      </resource_history>
      <resource_history id="db" orphan="false" migration-threshold="1000000">
        <operation_history call="-1" task="monitor" rc="193" rc_text="unknown" interval="3000ms" last-rc-change="Sat Jan  9 23:33:34 2027" exec-time="0ms" queue-time="0ms"/>
        <operation_history call="57" task="promote" rc="0" rc_text="ok" last-rc-change="Sat Jan  9 23:33:40 2027" exec-time="44ms" queue-time="0ms"/>
        <operation_history call="58" task="monitor" rc="191" rc_text="promoted (degraded)" interval="2000ms" last-rc-change="Sat Jan  9 23:33:40 2027" exec-time="76ms" queue-time="0ms"/>
        <operation_history call="-1" task="monitor" rc="193" rc_text="unknown" interval="2000ms" last-rc-change="Sat Jan  9 23:33:40 2027" exec-time="0ms" queue-time="0ms"/>
      </resource_history>
    </node>
  </node_history>
  <failures>
    <failure op_key="limp_monitor_3000" node="molly" exitstatus="OCF_DEGRADED" exitreason="the disk is slow" exitcode="190" call="37" status="complete" last-rc-change="2027-01-09 23:33:32Z" queued="0" exec="18" interval="3000" task="monitor"/>
    <failure op_key="db_monitor_2000" node="molly" exitstatus="promoted (degraded)" exitreason="the disk is slow" exitcode="191" call="30" status="complete" last-rc-change="2027-01-09 23:32:54Z" queued="0" exec="21" interval="2000" task="monitor"/>
    <failure op_key="limp_monitor_3000" node="frederick" exitstatus="OCF_DEGRADED" exitreason="the disk is slow" exitcode="190" call="52" status="complete" last-rc-change="2027-01-09 23:33:34Z" queued="0" exec="18" interval="3000" task="monitor"/>
    <failure op_key="db_monitor_2000" node="frederick" exitstatus="promoted (degraded)" exitreason="the disk is slow" exitcode="191" call="58" status="complete" last-rc-change="2027-01-09 23:33:40Z" queued="0" exec="76" interval="2000" task="monitor"/>
  </failures>
  <bans>
    <ban id="fence-frederick-not-on-frederick" resource="fence-frederick" node="frederick" weight="-1000000" promoted-only="false" master_only="false"/>
    <ban id="fence-molly-not-on-molly" resource="fence-molly" node="molly" weight="-1000000" promoted-only="false" master_only="false"/>
  </bans>
  <status code="0" message="OK"/>
</pacemaker-result>
