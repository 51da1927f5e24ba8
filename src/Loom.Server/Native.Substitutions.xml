<linker>
  <assembly fullname="FASTER.core">
    <!--
      How FASTER would write keys and values that are objects. Ours are bytes (StoredKey, SpanByte), so this never runs.
      Without it 3 MB of .NET's XML go, which trimming would have to keep whole.
    -->
    <type fullname="FASTER.core.ObjectSerializer">
      <method signature="System.Func`1&lt;FASTER.core.IObjectSerializer`1&lt;T&gt;&gt; Get`1()" body="remove" />
    </type>
  </assembly>
</linker>
