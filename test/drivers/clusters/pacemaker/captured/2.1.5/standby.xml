<pacemaker-result api-version="2.25" request="crm_mon -1 --output-as=xml">
  <pacemakerd sys_from="pacemakerd" state="running" last_updated="2027-01-09 23:14:37Z"/>
  <summary>
    <stack type="corosync"/>
    <current_dc present="true" version="2.1.5-a3f44794f94" name="n2" id="2" with_quorum="true" mixed_version="false"/>
    <last_update time="Sat Jan  9 23:14:38 2027"/>
    <last_change time="Sat Jan  9 23:14:32 2027" user="root" client="crm_attribute" origin="n2"/>
    <nodes_configured number="2"/>
    <resources_configured number="6" disabled="0" blocked="0"/>
    <cluster_options stonith-enabled="true" symmetric-cluster="true" no-quorum-policy="freeze" maintenance-mode="false" stop-all-resources="false" stonith-timeout-ms="482000" priority-fencing-delay-ms="0"/>
  </summary>
  <nodes>
    <node name="n1" id="1" online="true" standby="true" standby_onfail="false" maintenance="false" pending="false" unclean="false" health="green" feature_set="3.16.1" shutdown="false" expected_up="true" is_dc="false" resources_running="0" type="member"/>
    <node name="n2" id="2" online="true" standby="false" standby_onfail="false" maintenance="false" pending="false" unclean="false" health="green" feature_set="3.16.1" shutdown="false" expected_up="true" is_dc="true" resources_running="4" type="member"/>
  </nodes>
  <resources>
    <resource id="fence-n1" resource_agent="stonith:fence_xvm" role="Started" active="true" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
      <node name="n2" id="2" cached="true"/>
    </resource>
    <resource id="fence-n2" resource_agent="stonith:fence_xvm" role="Stopped" active="false" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="0"/>
    <resource id="job" resource_agent="ocf:heartbeat:Dummy" role="Started" active="true" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
      <node name="n2" id="2" cached="true"/>
    </resource>
    <resource id="limp" resource_agent="ocf:lab:moody" role="Started" active="true" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1" pending="Monitoring">
      <node name="n2" id="2" cached="true"/>
    </resource>
    <clone id="db-clone" multi_state="true" unique="false" managed="true" disabled="false" failed="false" failure_ignored="false">
      <resource id="db" resource_agent="ocf:lab:moody" role="Unpromoted" active="true" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1" pending="Monitoring">
        <node name="n2" id="2" cached="true"/>
      </resource>
      <resource id="db" resource_agent="ocf:lab:moody" role="Stopped" active="false" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="0" pending="Monitoring"/>
    </clone>
  </resources>
  <node_attributes>
    <node name="n1">
      <attribute name="master-db" value="100"/>
    </node>
  </node_attributes>
  <node_history>
    <node name="n2">
      <resource_history id="fence-n1" orphan="false" migration-threshold="1000000">
        <operation_history call="10" task="start" rc="0" rc_text="ok" last-rc-change="Sat Jan  9 23:13:39 2027" exec-time="57ms" queue-time="0ms"/>
        <operation_history call="11" task="monitor" rc="0" rc_text="ok" interval="60000ms" last-rc-change="Sat Jan  9 23:13:39 2027" exec-time="46ms" queue-time="0ms"/>
      </resource_history>
      <resource_history id="limp" orphan="false" migration-threshold="1000000">
        <operation_history call="48" task="start" rc="0" rc_text="ok" last-rc-change="Sat Jan  9 23:14:33 2027" exec-time="44ms" queue-time="0ms"/>
        <operation_history call="50" task="monitor" rc="190" rc_text="OCF_DEGRADED" interval="2000ms" last-rc-change="Sat Jan  9 23:14:33 2027" exec-time="88ms" queue-time="0ms"/>
        <operation_history call="-1" task="monitor" rc="193" rc_text="unknown" interval="2000ms" last-rc-change="Sat Jan  9 23:14:33 2027" exec-time="0ms" queue-time="0ms"/>
      </resource_history>
      <resource_history id="job" orphan="false" migration-threshold="1000000">
        <operation_history call="47" task="start" rc="0" rc_text="ok" last-rc-change="Sat Jan  9 23:14:33 2027" exec-time="73ms" queue-time="0ms"/>
        <operation_history call="49" task="monitor" rc="0" rc_text="ok" interval="3000ms" last-rc-change="Sat Jan  9 23:14:33 2027" exec-time="62ms" queue-time="0ms"/>
      </resource_history>
      <resource_history id="db" orphan="false" migration-threshold="1000000">
        <operation_history call="43" task="probe" rc="0" rc_text="ok" last-rc-change="Sat Jan  9 23:14:27 2027" exec-time="45ms" queue-time="0ms"/>
        <operation_history call="45" task="monitor" rc="190" rc_text="OCF_DEGRADED" interval="3000ms" last-rc-change="Sat Jan  9 23:14:27 2027" exec-time="49ms" queue-time="0ms"/>
        <operation_history call="-1" task="monitor" rc="193" rc_text="unknown" interval="3000ms" last-rc-change="Sat Jan  9 23:14:27 2027" exec-time="0ms" queue-time="0ms"/>
      </resource_history>
    </node>
    <node name="n1">
      <resource_history id="fence-n2" orphan="false" migration-threshold="1000000">
        <operation_history call="11" task="monitor" rc="0" rc_text="ok" interval="60000ms" last-rc-change="Sat Jan  9 23:13:39 2027" exec-time="34ms" queue-time="0ms"/>
        <operation_history call="71" task="stop" rc="0" rc_text="ok" last-rc-change="Sat Jan  9 23:14:33 2027" exec-time="1ms" queue-time="0ms"/>
      </resource_history>
      <resource_history id="job" orphan="false" migration-threshold="1000000">
        <operation_history call="57" task="probe" rc="0" rc_text="ok" last-rc-change="Sat Jan  9 23:14:27 2027" exec-time="59ms" queue-time="0ms"/>
        <operation_history call="67" task="monitor" rc="0" rc_text="ok" interval="3000ms" last-rc-change="Sat Jan  9 23:14:27 2027" exec-time="102ms" queue-time="0ms"/>
        <operation_history call="73" task="stop" rc="0" rc_text="ok" last-rc-change="Sat Jan  9 23:14:33 2027" exec-time="148ms" queue-time="0ms"/>
        <operation_history call="78" task="monitor" rc="7" rc_text="not running" interval="4000ms" last-rc-change="Sat Jan  9 23:14:33 2027" exec-time="199ms" queue-time="0ms"/>
      </resource_history>
      <resource_history id="limp" orphan="false" migration-threshold="1000000">
        <operation_history call="68" task="monitor" rc="190" rc_text="OCF_DEGRADED" interval="2000ms" last-rc-change="Sat Jan  9 23:14:27 2027" exec-time="140ms" queue-time="0ms"/>
        <operation_history call="-1" task="monitor" rc="193" rc_text="unknown" interval="2000ms" last-rc-change="Sat Jan  9 23:14:27 2027" exec-time="0ms" queue-time="0ms"/>
        <operation_history call="75" task="stop" rc="0" rc_text="ok" last-rc-change="Sat Jan  9 23:14:33 2027" exec-time="164ms" queue-time="0ms"/>
      </resource_history>
      <resource_history id="db" orphan="false" migration-threshold="1000000">
        <operation_history call="69" task="monitor" rc="191" rc_text="promoted (degraded)" interval="2000ms" last-rc-change="Sat Jan  9 23:14:28 2027" exec-time="149ms" queue-time="6ms"/>
        <operation_history call="-1" task="monitor" rc="193" rc_text="unknown" interval="2000ms" last-rc-change="Sat Jan  9 23:14:27 2027" exec-time="0ms" queue-time="0ms"/>
        <operation_history call="79" task="stop" rc="0" rc_text="ok" last-rc-change="Sat Jan  9 23:14:33 2027" exec-time="88ms" queue-time="0ms"/>
      </resource_history>
    </node>
  </node_history>
  <failures>
    <failure op_key="limp_monitor_2000" node="n2" exitstatus="OCF_DEGRADED" exitreason="disk is slow" exitcode="190" call="50" status="complete" last-rc-change="2027-01-09 23:14:33Z" queued="0" exec="88" interval="2000" task="monitor"/>
    <failure op_key="db_monitor_3000" node="n2" exitstatus="OCF_DEGRADED" exitreason="disk is slow" exitcode="190" call="45" status="complete" last-rc-change="2027-01-09 23:14:27Z" queued="0" exec="49" interval="3000" task="monitor"/>
    <failure op_key="limp_monitor_2000" node="n1" exitstatus="OCF_DEGRADED" exitreason="disk is slow" exitcode="190" call="68" status="complete" last-rc-change="2027-01-09 23:14:27Z" queued="0" exec="140" interval="2000" task="monitor"/>
    <failure op_key="db_monitor_2000" node="n1" exitstatus="promoted (degraded)" exitreason="disk is slow" exitcode="191" call="69" status="complete" last-rc-change="2027-01-09 23:14:28Z" queued="6" exec="149" interval="2000" task="monitor"/>
  </failures>
  <bans>
    <ban id="fence-n2-not-on-n2" resource="fence-n2" node="n2" weight="-1000000" promoted-only="false" master_only="false"/>
    <ban id="fence-n1-not-on-n1" resource="fence-n1" node="n1" weight="-1000000" promoted-only="false" master_only="false"/>
  </bans>
  <status code="0" message="OK"/>
</pacemaker-result>
