#!/usr/bin/env bash
# Microsoft.Extensions.Caching.Hybrid 11.0.1: an awaited GetOrCreateAsync, and then an awaited RemoveAsync, can leave the value cached.
#
# HybridCache gives a new value to its caller first, and calls SetAsync of the distributed cache afterwards, on another thread.
# So the caller's next call can arrive there first. No distributed cache can put that right by keeping the order of its calls.
# The script has one caller, and a distributed cache whose calls end at once. It counts the keys that outlive their removal.
#
# Needs the .NET SDK 11, NuGet and two cores. Exit code 0: the behaviour is as described here. It takes under a minute.
set -eu
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cat >"$work/late.csproj" <<'X'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup><OutputType>Exe</OutputType><TargetFramework>net11.0</TargetFramework><ImplicitUsings>enable</ImplicitUsings><Nullable>enable</Nullable></PropertyGroup>
  <ItemGroup>
    <PackageReference Include="Microsoft.Extensions.Caching.Hybrid" Version="[11.0.1]" />
    <PackageReference Include="Microsoft.Extensions.DependencyInjection" Version="[11.0.1]" />
  </ItemGroup>
</Project>
X
cat >"$work/Program.cs" <<'X'
using System.Collections.Concurrent;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Caching.Hybrid;
using Microsoft.Extensions.DependencyInjection;

const int Keys = 50_000;
Shared shared = new();
HybridCache cache = new ServiceCollection().AddSingleton<IDistributedCache>(shared).AddHybridCache().Services.BuildServiceProvider().GetRequiredService<HybridCache>();
for (int i = 0; i < Keys; i++)
{
    await cache.GetOrCreateAsync($"k{i}", async _ => { await Task.Yield(); return "old"; });
    await cache.RemoveAsync($"k{i}");
}

await Task.Delay(1000);
int back = 0;
for (int i = 0; i < Keys; i++)
{
    back += await cache.GetOrCreateAsync($"k{i}", _ => ValueTask.FromResult("new")) == "old" ? 1 : 0;
}

Console.WriteLine($"{back} of {Keys} keys give the old value a second after their removal");
return back > 0 ? 0 : 1;

// HybridCache ignores MemoryDistributedCache.
sealed class Shared : IDistributedCache
{
    readonly ConcurrentDictionary<string, byte[]> entries = new();
    public byte[]? Get(string key) => entries.GetValueOrDefault(key);
    public void Set(string key, byte[] value, DistributedCacheEntryOptions options) => entries[key] = value;
    public void Remove(string key) => entries.TryRemove(key, out _);
    public void Refresh(string key) { }
    public Task<byte[]?> GetAsync(string key, CancellationToken token) => Task.FromResult(Get(key));
    public Task SetAsync(string key, byte[] value, DistributedCacheEntryOptions options, CancellationToken token) { Set(key, value, options); return Task.CompletedTask; }
    public Task RemoveAsync(string key, CancellationToken token) { Remove(key); return Task.CompletedTask; }
    public Task RefreshAsync(string key, CancellationToken token) => Task.CompletedTask;
}
X
dotnet build -c Release -o "$work/out" "$work" -v q --nologo >"$work/build.log" || { cat "$work/build.log"; exit 2; }
echo "Microsoft.Extensions.Caching.Hybrid 11.0.1, .NET $(dotnet --version) (SDK)"
dotnet "$work/out/late.dll"
