using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;

namespace Loom.Store.Records;

/// <summary>
/// State that all views of one user on one replica share, because a server makes a view for each request. Each change
/// of users or roles begins a new one, so no caller uses what other rights have reserved.
/// </summary>
internal sealed class PerUser<
    [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicParameterlessConstructor)] T
>(Func<T> create)
    where T : class
{
    /// <summary>Beyond this the state of all users is dropped, and made again when it is needed.</summary>
    private const int MaxUsers = 1024;

    private readonly ConditionalWeakTable<object, T> ofProcesses = [];
    private readonly ConditionalWeakTable<object, Users> ofReplicas = [];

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

                    states[(name, rights)] = state = create();
                }

                return state;
            }
        }
    }
}
