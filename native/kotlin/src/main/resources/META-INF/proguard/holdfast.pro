# The engine's native code finds these by name. Its own rules lack some of them, and its JAR for the JVM has none.
-keep class com.dokar.quickjs.QuickJs { *; }
-keep class com.dokar.quickjs.QuickJsException { *; }
-keep class com.dokar.quickjs.MemoryUsage { *; }
-keep class com.dokar.quickjs.binding.JsFunction { *; }
-keep class com.dokar.quickjs.binding.JsObject { *; }
-keep class com.dokar.quickjs.binding.JsProperty { *; }
-keep class kotlin.UByteArray
-keep class kotlin.Unit
