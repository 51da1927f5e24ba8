using Loom.Core.Model;
using Loom.Core.Records;

namespace Loom;

/// <summary>
/// Tells Loom how to store an id of your own type as the key of a map, as a part of one, or in an index.
/// </summary>
/// <remarks>
/// Most ids need no call. Loom itself recognizes <c>Ulid</c>, and a type that holds one value, takes it in a public
/// constructor and shows it in a public property of the same name, such as <c>record struct OrderId(Guid Value)</c>.
/// Register the others, and those whose constructor or property the trimmer has removed from a native program.
/// Creating a map or an index throws <see cref="NotSupportedException"/> if its type needs this call.
/// </remarks>
public static class LoomKeyTypes
{
    /// <summary>
    /// Stores each <typeparamref name="TId"/> as a <typeparamref name="TValue"/>, in all maps of this process. Ids are
    /// then in the order of their values. Call it at the start, and give every process the same functions, because
    /// records are found only under the value with which they were stored.
    /// </summary>
    /// <typeparam name="TId">Your type. Its <c>Equals</c> must compare values, as that of a record does.</typeparam>
    /// <typeparam name="TValue">A type that can be a key already, but no tuple.</typeparam>
    /// <param name="toValue">Returns the value of an id. Equal ids must have the same value.</param>
    /// <param name="fromValue">
    /// Returns the id of a value. Loom checks each id that you use: if it does not come back equal, the call throws
    /// <see cref="ArgumentException"/>, so two different ids never share a record.
    /// </param>
    /// <exception cref="ArgumentException">Loom has its own format for <typeparamref name="TId"/>.</exception>
    /// <exception cref="InvalidOperationException">
    /// A map already uses the type without this call, or it is registered with other functions. Repeating the same call
    /// is allowed.
    /// </exception>
    /// <example>
    /// <code>
    /// LoomKeyTypes.Register&lt;System.Net.IPAddress, string&gt;(address => address.ToString(), System.Net.IPAddress.Parse);
    /// </code>
    /// </example>
    public static void Register<TId, TValue>(Func<TId, TValue> toValue, Func<TValue, TId> fromValue)
        where TId : notnull
        where TValue : notnull
    {
        ArgumentNullException.ThrowIfNull(toValue);
        ArgumentNullException.ThrowIfNull(fromValue);
        if (KeyPart.FormOf(typeof(TId), isIndexed: true) is not null || KeyFormat.IsTuple(typeof(TId)))
        {
            throw new ArgumentException(
                $"Loom has its own format for {typeof(TId).Name}, which cannot be replaced. Register a type of your own that holds it."
            );
        }

        IdConversion.Register(
            typeof(TId),
            new(typeof(TValue), id => toValue((TId)id), value => fromValue((TValue)value))
            {
                Registration = (toValue, fromValue),
            }
        );
    }
}
