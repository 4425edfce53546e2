<?xml version="1.0" encoding="UTF-8"?>
<!-- Debian's connector without AJP and the shutdown port. connectionTimeout, 20 s, is also the keep-alive timeout. -->
<Server port="-1">
  <Service name="Catalina">
    <!-- The port opens when the application is deployed. On a busy machine, that takes longer than an attempt may. -->
    <Connector address="127.0.0.1" port="@PORT@" protocol="HTTP/1.1" connectionTimeout="20000" bindOnInit="false"/>
    <Engine name="Catalina" defaultHost="localhost">
      <Host name="localhost" appBase="webapps" unpackWARs="false"/>
    </Engine>
  </Service>
</Server>
