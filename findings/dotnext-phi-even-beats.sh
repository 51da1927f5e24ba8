#!/usr/bin/env bash
# DotNext.Net.Cluster 6.12.2: after one late heartbeat, perfectly even ones can make PhiAccrualFailureDetector return NaN for good.
#
# That happens when the late beat leaves the window of 100 samples. From then on no heartbeat helps, and IsHealthy is false.
# Even beats come from a virtual clock in a test, or from a clock with coarse ticks.
#
# Needs the .NET SDK 11 and NuGet. Exit code 0: the behaviour is as described here. It takes under a minute.
set -eu
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cat >"$work/phi.csproj" <<'X'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup><OutputType>Exe</OutputType><TargetFramework>net11.0</TargetFramework><ImplicitUsings>enable</ImplicitUsings></PropertyGroup>
  <ItemGroup><PackageReference Include="DotNext.Net.Cluster" Version="[6.12.2]" /></ItemGroup>
</Project>
X
cat >"$work/Program.cs" <<'X'
using DotNext.Diagnostics;

// Phi half an interval after the last of 300 beats. Only the tenth is late.
double Phi(int lateMicroseconds, int jitterMicroseconds)
{
    PhiAccrualFailureDetector detector = new(TimeSpan.FromMilliseconds(100));
    TimeSpan now = TimeSpan.FromSeconds(1);
    for (int beat = 0; beat < 300; beat++)
    {
        now += TimeSpan.FromMicroseconds(100_000 + (beat == 10 ? lateMicroseconds : 0) + (beat % 2 * jitterMicroseconds));
        detector.ReportHeartbeat(new Timestamp(now));
    }

    return detector.GetValue(new Timestamp(now + TimeSpan.FromMilliseconds(50)));
}

int Broken(int jitter) => Enumerable.Range(1, 100).Count(step => double.IsNaN(Phi(1_700 * step, jitter)));
(int even, int jittery) = (Broken(0), Broken(100));
Console.WriteLine($"DotNext.Net.Cluster 6.12.2, 100 different delays of one beat: phi ends as NaN for {even}, and with a jitter of 0.1 ms for {jittery}");
return even > 0 && jittery == 0 ? 0 : 1;
X
dotnet run --project "$work/phi.csproj"
