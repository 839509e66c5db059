<pacemaker-result api-version="2.38" request="crm_mon -1 --output-as=xml">
  <summary>
    <stack type="corosync" pacemakerd-state="running"/>
    <current_dc present="true" version="3.0.0-3.0.0" name="n1" id="1" with_quorum="true" mixed_version="false"/>
    <last_update time="Sat Jan  9 23:16:09 2027" origin="n2"/>
    <last_change time="Sat Jan  9 23:16:03 2027" user="root" client="root" origin="n2"/>
    <nodes_configured number="2"/>
    <resources_configured number="6" disabled="0" blocked="0"/>
    <cluster_options stonith-enabled="true" symmetric-cluster="true" no-quorum-policy="freeze" maintenance-mode="false" stop-all-resources="false" stonith-timeout-ms="482000" priority-fencing-delay-ms="0"/>
  </summary>
  <nodes>
    <node name="n1" id="1" online="true" standby="true" standby_onfail="false" maintenance="false" pending="false" unclean="false" health="green" feature_set="3.20.0" shutdown="false" expected_up="true" is_dc="true" resources_running="0" type="member"/>
    <node name="n2" id="2" online="true" standby="false" standby_onfail="false" maintenance="false" pending="false" unclean="false" health="green" feature_set="3.20.0" shutdown="false" expected_up="true" is_dc="false" resources_running="4" type="member"/>
  </nodes>
  <resources>
    <resource id="fence-n1" resource_agent="stonith:fence_xvm" role="Started" active="true" orphaned="false" blocked="false" maintenance="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
      <node name="n2" id="2" cached="true"/>
    </resource>
    <resource id="fence-n2" resource_agent="stonith:fence_xvm" role="Stopped" active="false" orphaned="false" blocked="false" maintenance="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="0"/>
    <resource id="job" resource_agent="ocf:heartbeat:Dummy" role="Started" active="true" orphaned="false" blocked="false" maintenance="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
      <node name="n2" id="2" cached="true"/>
    </resource>
    <resource id="limp" resource_agent="ocf:lab:moody" role="Started" active="true" orphaned="false" blocked="false" maintenance="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1" pending="Monitoring">
      <node name="n2" id="2" cached="true"/>
    </resource>
    <clone id="db-clone" multi_state="true" unique="false" maintenance="false" managed="true" disabled="false" failed="false" failure_ignored="false">
      <resource id="db" resource_agent="ocf:lab:moody" role="Stopped" active="false" orphaned="false" blocked="false" maintenance="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="0" pending="Monitoring"/>
      <resource id="db" resource_agent="ocf:lab:moody" role="Unpromoted" active="true" orphaned="false" blocked="false" maintenance="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1" pending="Monitoring">
        <node name="n2" id="2" cached="true"/>
      </resource>
    </clone>
  </resources>
  <node_attributes>
    <node name="n1">
      <attribute name="master-db" value="100"/>
    </node>
  </node_attributes>
  <node_history>
    <node name="n1">
      <resource_history id="fence-n2" orphan="false" migration-threshold="1000000">
        <operation_history call="11" task="monitor" rc="0" rc_text="OK" interval="60000ms" last-rc-change="Sat Jan  9 23:15:09 2027" exec-time="48ms" queue-time="0ms"/>
        <operation_history call="71" task="stop" rc="0" rc_text="OK" last-rc-change="Sat Jan  9 23:16:03 2027" exec-time="0ms" queue-time="0ms"/>
      </resource_history>
      <resource_history id="job" orphan="false" migration-threshold="1000000">
        <operation_history call="57" task="probe" rc="0" rc_text="OK" last-rc-change="Sat Jan  9 23:15:59 2027" exec-time="59ms" queue-time="0ms"/>
        <operation_history call="67" task="monitor" rc="0" rc_text="OK" interval="3000ms" last-rc-change="Sat Jan  9 23:15:59 2027" exec-time="84ms" queue-time="0ms"/>
        <operation_history call="73" task="stop" rc="0" rc_text="OK" last-rc-change="Sat Jan  9 23:16:03 2027" exec-time="62ms" queue-time="0ms"/>
        <operation_history call="78" task="monitor" rc="7" rc_text="Not running" interval="4000ms" last-rc-change="Sat Jan  9 23:16:03 2027" exec-time="56ms" queue-time="0ms"/>
      </resource_history>
      <resource_history id="limp" orphan="false" migration-threshold="1000000">
        <operation_history call="68" task="monitor" rc="190" rc_text="Service is active but might fail soon" interval="2000ms" last-rc-change="Sat Jan  9 23:15:59 2027" exec-time="154ms" queue-time="15ms"/>
        <operation_history call="-1" task="monitor" rc="193" rc_text="No exit status available" interval="2000ms" last-rc-change="Sat Jan  9 23:15:59 2027" exec-time="0ms" queue-time="0ms"/>
        <operation_history call="75" task="stop" rc="0" rc_text="OK" last-rc-change="Sat Jan  9 23:16:03 2027" exec-time="73ms" queue-time="1ms"/>
      </resource_history>
      <resource_history id="db" orphan="false" migration-threshold="1000000">
        <operation_history call="69" task="monitor" rc="191" rc_text="Service is promoted but might fail soon" interval="2000ms" last-rc-change="Sat Jan  9 23:15:59 2027" exec-time="140ms" queue-time="12ms"/>
        <operation_history call="-1" task="monitor" rc="193" rc_text="No exit status available" interval="2000ms" last-rc-change="Sat Jan  9 23:15:59 2027" exec-time="0ms" queue-time="0ms"/>
        <operation_history call="79" task="stop" rc="0" rc_text="OK" last-rc-change="Sat Jan  9 23:16:03 2027" exec-time="32ms" queue-time="0ms"/>
      </resource_history>
    </node>
    <node name="n2">
      <resource_history id="fence-n1" orphan="false" migration-threshold="1000000">
        <operation_history call="10" task="start" rc="0" rc_text="OK" last-rc-change="Sat Jan  9 23:15:09 2027" exec-time="50ms" queue-time="0ms"/>
        <operation_history call="11" task="monitor" rc="0" rc_text="OK" interval="60000ms" last-rc-change="Sat Jan  9 23:15:09 2027" exec-time="44ms" queue-time="0ms"/>
      </resource_history>
      <resource_history id="limp" orphan="false" migration-threshold="1000000">
        <operation_history call="48" task="start" rc="0" rc_text="OK" last-rc-change="Sat Jan  9 23:16:03 2027" exec-time="16ms" queue-time="0ms"/>
        <operation_history call="49" task="monitor" rc="190" rc_text="Service is active but might fail soon" interval="2000ms" last-rc-change="Sat Jan  9 23:16:04 2027" exec-time="54ms" queue-time="0ms"/>
        <operation_history call="-1" task="monitor" rc="193" rc_text="No exit status available" interval="2000ms" last-rc-change="Sat Jan  9 23:16:03 2027" exec-time="0ms" queue-time="0ms"/>
      </resource_history>
      <resource_history id="job" orphan="false" migration-threshold="1000000">
        <operation_history call="47" task="start" rc="0" rc_text="OK" last-rc-change="Sat Jan  9 23:16:03 2027" exec-time="30ms" queue-time="0ms"/>
        <operation_history call="50" task="monitor" rc="0" rc_text="OK" interval="3000ms" last-rc-change="Sat Jan  9 23:16:03 2027" exec-time="24ms" queue-time="0ms"/>
      </resource_history>
      <resource_history id="db" orphan="false" migration-threshold="1000000">
        <operation_history call="43" task="probe" rc="0" rc_text="OK" last-rc-change="Sat Jan  9 23:15:59 2027" exec-time="62ms" queue-time="0ms"/>
        <operation_history call="45" task="monitor" rc="190" rc_text="Service is active but might fail soon" interval="3000ms" last-rc-change="Sat Jan  9 23:15:59 2027" exec-time="100ms" queue-time="0ms"/>
        <operation_history call="-1" task="monitor" rc="193" rc_text="No exit status available" interval="3000ms" last-rc-change="Sat Jan  9 23:15:59 2027" exec-time="0ms" queue-time="0ms"/>
      </resource_history>
    </node>
  </node_history>
  <failures>
    <failure op_key="limp_monitor_2000" node="n1" exitstatus="Service is active but might fail soon" exitreason="disk is slow" exitcode="190" call="68" status="Done" last-rc-change="2027-01-09 23:15:59Z" queued="15" exec="154" interval="2000" task="monitor"/>
    <failure op_key="db_monitor_2000" node="n1" exitstatus="Service is promoted but might fail soon" exitreason="disk is slow" exitcode="191" call="69" status="Done" last-rc-change="2027-01-09 23:15:59Z" queued="12" exec="140" interval="2000" task="monitor"/>
    <failure op_key="limp_monitor_2000" node="n2" exitstatus="Service is active but might fail soon" exitreason="disk is slow" exitcode="190" call="49" status="Done" last-rc-change="2027-01-09 23:16:04Z" queued="0" exec="54" interval="2000" task="monitor"/>
    <failure op_key="db_monitor_3000" node="n2" exitstatus="Service is active but might fail soon" exitreason="disk is slow" exitcode="190" call="45" status="Done" last-rc-change="2027-01-09 23:15:59Z" queued="0" exec="100" interval="3000" task="monitor"/>
  </failures>
  <bans>
    <ban id="fence-n2-not-on-n2" resource="fence-n2" node="n2" weight="-1000000" promoted-only="false" master_only="false"/>
    <ban id="fence-n1-not-on-n1" resource="fence-n1" node="n1" weight="-1000000" promoted-only="false" master_only="false"/>
  </bans>
  <status code="0" message="OK"/>
</pacemaker-result>
