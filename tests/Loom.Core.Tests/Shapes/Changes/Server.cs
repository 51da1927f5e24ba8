using System.Linq.Expressions;
using System.Reflection;
using System.Text.Json.Serialization.Metadata;
using Loom.Core.Tests.Records;
using NUnit.Framework;

namespace Loom.Core.Tests.Shapes.Changes;

/// <summary>The map of a process that runs one release, for a test that knows its class only at run time.</summary>
internal abstract class Server(SourceRelease release)
{
    public static Server Start(ILoomStore store, string map, SourceRelease release) =>
        (Server)
            Activator.CreateInstance(
                typeof(Server<>).MakeGenericType(release.Class),
                BindingFlags.DoNotWrapExceptions,
                binder: null,
                [store, map, release],
                culture: null
            )!;

    protected SourceRelease Release => release;

    public abstract Task<object> GetAsync(int key);

    public abstract Task PutAsync(int key, string name, Sample sample);

    /// <summary>Changes only the name of a record, with an update.</summary>
    public abstract Task UpdateAsync(int key, string name);

    /// <summary>Adds an index on the property that changes, and returns its query for a value. Null if it can have no index.</summary>
    public abstract Task<Func<Sample, Task<int[]>>?> AddIndexAsync();

    public async Task ExpectAsync(int key, string name, Sample sample)
    {
        object record = await GetAsync(key);
        object? value = release.ValueIn(record);
        object? expected = release.ValueOf(sample);

        // A failed Assert.That would be recorded even if its exception is caught.
        if (SourceRelease.NameOf(record) != name || !Is.EqualTo(expected).ApplyTo(value).IsSuccess)
        {
            throw new AssertionException(
                $"Item{release.Number} reads {SourceRelease.NameOf(record)} and '{value}', and not {name} and '{expected}'."
            );
        }
    }
}

internal sealed class Server<T>(ILoomStore store, string name, SourceRelease release) : Server(release)
{
    private readonly LoomMap<int, T> map = release.Context is { } context
        ? new(store, name, LoomSerializer.Json((JsonTypeInfo<T>)context.GetTypeInfo(typeof(T))!))
        : new(store, name);

    public override async Task<object> GetAsync(int key) => (await map.GetAsync(key))!;

    public override Task PutAsync(int key, string name, Sample sample) =>
        map.PutAsync(key, (T)Release.Create(name, sample));

    public override Task UpdateAsync(int key, string name) =>
        map.UpdateAsync(key, record => (T)SourceRelease.Rename(record!, name));

    public override async Task<Func<Sample, Task<int[]>>?> AddIndexAsync()
    {
        if (Release.Property is not { } property || !Loom.Core.Values.TypeFacts.IsScalar(property.PropertyType))
        {
            return null;
        }

        MethodInfo add = GetType().GetMethod(nameof(AddIndexOnAsync), BindingFlags.Instance | BindingFlags.NonPublic)!;
        return await (Task<Func<Sample, Task<int[]>>>)
            add.MakeGenericMethod(property.PropertyType).Invoke(this, [property])!;
    }

    private async Task<Func<Sample, Task<int[]>>> AddIndexOnAsync<TBy>(PropertyInfo property)
    {
        ParameterExpression record = Expression.Parameter(typeof(T));
        LoomIndex index = map.AddIndex(
            "value",
            Expression.Lambda<Func<T, TBy?>>(Expression.Property(record, property), record)
        );
        await index.RebuildAsync();
        Expression<Func<int, T, TBy>> select = Expression.Lambda<Func<int, T, TBy>>(
            Expression.Property(record, property),
            Expression.Parameter(typeof(int)),
            record
        );
        return async sample =>
            [.. await map.WhereEqual(select, (TBy)Release.ValueOf(sample)!).KeysByIndexAsync("value")];
    }
}
