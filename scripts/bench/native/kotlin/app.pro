-keep class bench.MainKt { public static void main(java.lang.String[]); }

# Android's default rules have this one.
-keepclassmembers enum * { public static **[] values(); }

# R8 sees the JDK in place of the Android SDK.
-dontwarn android.**,androidx.**

# Optional parts of OkHttp.
-dontwarn org.bouncycastle.jsse.**,org.conscrypt.**,org.openjsse.**,org.codehaus.mojo.animal_sniffer.*
