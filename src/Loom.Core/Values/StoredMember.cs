namespace Loom.Core.Values;

/// <summary>
/// One member of a type's JSON, with the field or the setter through which <see cref="ObjectBuilder"/> sets its value
/// on a deserialized object.
/// </summary>
/// <param name="name">Its name in the source, by which a constructor's parameter finds it.</param>
/// <param name="state">The field that it stores, or null for a property without a field of its own.</param>
/// <param name="set">Sets the value on an object. It is null for a property that only a constructor takes.</param>
internal sealed class StoredMember(string name, StateField? state, Action<object, object?>? set)
{
    public string Name => name;

    public StateField? State => state;

    public Action<object, object?>? Set => set;

    /// <summary>Whether a JSON object that lacks the member is unreadable.</summary>
    public bool IsRequired { get; init; }
}
