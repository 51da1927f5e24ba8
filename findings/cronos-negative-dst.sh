#!/usr/bin/env bash
# Cronos 0.13.0 on .NET 11 and Linux: in Europe/Dublin an hour of a schedule is left out when the clocks go back.
#
# The tz database gives Dublin a negative daylight saving time: summer is the standard, and winter the exception.
# Africa/Casablanca is the same. Europe/London has the same clocks with a positive one, and its times are right.
#
# Needs the .NET SDK 11, NuGet and tzdata. Exit code 0: the behaviour is as described here. It takes under a minute.
set -eu
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cat >"$work/zones.csproj" <<'X'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup><OutputType>Exe</OutputType><TargetFramework>net11.0</TargetFramework><ImplicitUsings>enable</ImplicitUsings></PropertyGroup>
  <ItemGroup><PackageReference Include="Cronos" Version="[0.13.0]" /></ItemGroup>
</Project>
X
cat >"$work/Program.cs" <<'X'
double Step(string zone, string after)
{
    DateTimeOffset last = DateTimeOffset.Parse(after);
    DateTimeOffset next = Cronos.CronExpression.Parse("*/15 * * * *").GetNextOccurrence(last, TimeZoneInfo.FindSystemTimeZoneById(zone)).Value;
    Console.WriteLine($"{zone}, every 15 minutes: {next:u} follows {last:u}");
    return (next - last).TotalMinutes;
}

const string Spring = "2027-03-28T00:45Z", Autumn = "2027-10-31T00:45Z";
var steps = (Step("Europe/London", Spring), Step("Europe/London", Autumn), Step("Europe/Dublin", Spring), Step("Europe/Dublin", Autumn));
return steps == (15, 15, 15, 75) ? 0 : 1;
X
dotnet run --project "$work/zones.csproj"
