using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;

namespace Loom.Core.Records;

/// <summary>
/// Keeps one object of state for each user of a store. All views of a user share it, because a server makes a new view
/// for each request. Each change of users or roles starts new state, so no caller uses what was reserved with other
/// rights.
/// </summary>
internal sealed class PerUser<
    [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicParameterlessConstructor)] T
>(Func<T> create)
    where T : class
{
    /// <summary>
    /// The maximum number of users with state. Beyond it the state of all users is dropped, and created again when it
    /// is needed.
    /// </summary>
    private const int MaxUsers = 1024;

    private readonly ConditionalWeakTable<object, T> ofProcesses = [];
    private readonly ConditionalWeakTable<object, Users> ofReplicas = [];

    /// <summary>Returns the state for the user as whom <paramref name="store"/> calls.</summary>
    public T Of(ILoomStore store)
    {
        if (!store.IsView)
        {
            object process = store.Shared;
            return ofProcesses.TryGetValue(process, out T? known)
                ? known
                : ofProcesses.GetValue(process, _ => create());
        }

        // A caller that this replica does not know shares nothing. The store checks each of its writes.
        return store.FindUser() is var (name, rights)
            ? ofReplicas.GetValue(store.Shared, static _ => new Users()).Get(name, rights, create)
            : create();
    }

    private sealed class Users
    {
        private readonly Lock gate = new();
        private readonly Dictionary<(string Name, long Rights), T> states = [];

        public T Get(string name, long rights, Func<T> create)
        {
            lock (gate)
            {
                if (!states.TryGetValue((name, rights), out T? state))
                {
                    if (states.Count == MaxUsers)
                    {
                        states.Clear();
                    }

                    state = create();
                    states[(name, rights)] = state;
                }

                return state;
            }
        }
    }
}
