using System.Runtime.InteropServices;

namespace Loom.Core.Values;

/// <summary>
/// The members that this thread has read for the objects that it is deserializing. System.Text.Json does not tell which
/// members a JSON object lacked, and <see cref="ObjectBuilder"/> must know that to give them their defaults. Loom
/// deserializes only from memory, so an object is read on one thread, and objects nest like a stack.
/// </summary>
internal static class ReadMembers
{
    [ThreadStatic]
    private static List<(object Member, object? Value)>? stack;

    /// <summary>Starts to collect the JSON members of an object that this thread is about to deserialize.</summary>
    public static void Begin(object target) => (stack ??= []).Add((target, null));

    public static void Add(object member, object? value) => stack!.Add((member, value));

    /// <summary>
    /// Returns the JSON members, with their values, that this thread has deserialized for an object. They are valid
    /// until the next call on this thread.
    /// </summary>
    public static ReadOnlySpan<(object Member, object? Value)> Of(object target) =>
        CollectionsMarshal.AsSpan(stack)[(StartOf(target) + 1)..];

    /// <summary>Forgets the JSON members that were collected for an object, once it is deserialized.</summary>
    public static void End(object target)
    {
        int start = StartOf(target);
        stack!.RemoveRange(start, stack.Count - start);
    }

    /// <summary>
    /// Forgets the JSON members of the objects that this thread was deserializing when an exception occurred.
    /// </summary>
    public static void Clear() => stack?.Clear();

    private static int StartOf(object target)
    {
        int start = stack!.Count - 1;
        while (!ReferenceEquals(stack[start].Member, target))
        {
            start--;
        }

        return start;
    }
}
